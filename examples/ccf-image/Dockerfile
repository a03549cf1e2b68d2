# An image of CCF's JavaScript application, js_generic, from CCF's published release package.
# This image is experimental. See docs/get-started/build-a-ccf-image.md. Only the workflow ccf-release.yaml builds it.

# Required: the base/core image of Azure Linux 3.0. CCF 7 does not support Azure Linux 4.
ARG BASE

FROM ${BASE} AS package
ARG CCF_VERSION=7.0.34
ARG CCF_RELEASES=https://github.com/microsoft/CCF/releases/download
# The SHA-256 digest of the package. If you set it, the build fails for any other file.
ARG CCF_SHA256
RUN gpg --import /etc/pki/rpm-gpg/MICROSOFT-RPM-GPG-KEY \
    && tdnf -y install ca-certificates curl
# ccf_devel is the only package of a release. It also installs a compiler, which the next stage leaves behind.
RUN curl --fail --location --output /tmp/ccf.rpm \
        "${CCF_RELEASES}/ccf-${CCF_VERSION}/ccf_devel_${CCF_VERSION}_x86_64.rpm" \
    && if [ -n "${CCF_SHA256}" ]; then echo "${CCF_SHA256}  /tmp/ccf.rpm" | sha256sum --check; fi \
    && tdnf -y install /tmp/ccf.rpm

FROM ${BASE}
# The libraries that CCF applications need at run time. CCF uses ca-certificates to fetch SEV-SNP endorsements.
RUN gpg --import /etc/pki/rpm-gpg/MICROSOFT-RPM-GPG-KEY \
    && tdnf -y install ca-certificates curl libstdc++ libuv nghttp2 openssl \
    && tdnf clean all
# This path is the default of spec.command.
COPY --from=package /opt/ccf/bin/js_generic /opt/ccf/bin/js_generic
USER 1000:1000
# The operator detects the version in the same way. Running it here makes the build fail if a library is missing.
# CCF requires --config, but does not open the file.
RUN /opt/ccf/bin/js_generic --version --config unused
ENTRYPOINT ["/opt/ccf/bin/js_generic"]
