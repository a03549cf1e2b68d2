# A simulated CCF node in the layout of a CCF application's image: the binary is /opt/ccf/bin/js_generic.
# CCF_VERSION is the simulated version. SIGN_MODE sets how the application signs the ledger (`versions.py`).
# BASE needs Python 3.15 or newer and pip.
ARG BASE=python:3.15-slim

FROM ${BASE} AS packages
# To build without access to PyPI, point pip to a mirror or to a directory of wheels that is mounted at build time.
ARG PIP_INDEX_URL
ARG PIP_FIND_LINKS
ARG PIP_NO_INDEX
ARG PIP_TRUSTED_HOST
COPY requirements-dev.lock /build/requirements-dev.lock
# Install only the locked packages that the simulator imports.
RUN awk '/^[a-z]/ { keep = /^(cffi|cryptography|h11|pycparser|quickjs-ng)==/ } keep' /build/requirements-dev.lock > /build/requirements.lock && \
    python3 -m pip install --no-cache-dir --disable-pip-version-check --root-user-action ignore --only-binary :all: \
      --require-hashes --no-deps --target /opt/ccf-simulator --requirement /build/requirements.lock
COPY tests/simulator/*.py tests/simulator/js_generic /opt/ccf-simulator/simulator/
# The file modes must not depend on the checkout. COPY can set them only with BuildKit.
RUN chmod -R u=rwX,go=rX /opt/ccf-simulator/simulator && \
    python3 -m compileall -q /opt/ccf-simulator && \
    install -D -m 755 /opt/ccf-simulator/simulator/js_generic /opt/ccf/bin/js_generic
# The binary is named cchost in CCF 6 and earlier.
RUN ln -s js_generic /opt/ccf/bin/cchost
ARG CCF_VERSION=7.0.34
ARG SIGN_MODE=Dual
RUN printf '{"version": "%s", "sign_mode": "%s"}' "${CCF_VERSION}" "${SIGN_MODE}" > /opt/ccf-simulator/build.json && \
    echo "# ${CCF_VERSION} ${SIGN_MODE}" >> /opt/ccf/bin/js_generic && \
    PYTHONPATH=/opt/ccf-simulator /opt/ccf/bin/js_generic --version --config unused.json

FROM ${BASE}
LABEL org.opencontainers.image.title="ccf-simulator" \
      org.opencontainers.image.description="Behaves as a CCF node with a JavaScript application, for tests"
COPY --from=packages /opt /opt
ENV PYTHONPATH=/opt/ccf-simulator PYTHONUNBUFFERED=1 PYTHONDONTWRITEBYTECODE=1
USER 1000:1000
ENTRYPOINT ["/opt/ccf/bin/js_generic"]
