"""etcd, the API server, the controllers, the scheduler, DNS and the service proxy."""

import json
import platform
from pathlib import Path

from e2e.cluster import pki
from e2e.cluster.commands import inside, run, version_in
from e2e.cluster.daemons import Daemon
from e2e.cluster.files import put
from e2e.cluster.layout import (
    API_ADDRESS,
    API_PORT,
    CGROUP,
    CLUSTER_DOMAIN,
    DNS_ADDRESS,
    POD_RANGE,
    PROXY_MACHINE,
    SERVICE_RANGE,
    state_directory,
)

# These are short, so that evictions happen within seconds. Pods with unlimited tolerations are not affected.
NODE_GRACE_SECONDS = 12
TOLERATION_SECONDS = 10

ETCD = Daemon("etcd")
API_SERVER = Daemon("kube-apiserver")
CONTROLLER_MANAGER = Daemon("kube-controller-manager")
SCHEDULER = Daemon("kube-scheduler")
DNS = Daemon("coredns")
PROXY = Daemon("kube-proxy")
DAEMONS = (ETCD, API_SERVER, CONTROLLER_MANAGER, SCHEDULER, DNS, PROXY)

_GROUP = f"{CGROUP}/control-plane"
_CLIENTS = {
    pki.CONTROLLER_MANAGER: CONTROLLER_MANAGER,
    pki.SCHEDULER: SCHEDULER,
    pki.DNS: DNS,
    pki.PROXY: PROXY,
}


def etcd_directory() -> Path:
    """Return etcd's data directory."""
    return state_directory() / "etcd"


def start_api_server(binaries: Path) -> None:
    """Start etcd and the API server, without waiting until they are ready."""
    etcd_client, etcd_peer = "http://127.0.0.1:2379", "http://127.0.0.1:2380"
    ETCD.start(
        inside(
            binaries / "etcd",
            "--name=ccf-e2e",
            f"--data-dir={etcd_directory()}",
            f"--listen-client-urls={etcd_client}",
            f"--advertise-client-urls={etcd_client}",
            f"--listen-peer-urls={etcd_peer}",
            f"--initial-advertise-peer-urls={etcd_peer}",
            f"--initial-cluster=ccf-e2e={etcd_peer}",
            "--unsafe-no-fsync",
            "--log-level=warn",
        ),
        _GROUP,
    )
    API_SERVER.start(
        inside(
            binaries / "kube-apiserver",
            f"--etcd-servers={etcd_client}",
            f"--secure-port={API_PORT}",
            "--bind-address=0.0.0.0",
            f"--advertise-address={API_ADDRESS}",
            f"--cert-dir={state_directory() / 'apiserver'}",
            f"--tls-cert-file={pki.API_SERVER.certificate}",
            f"--tls-private-key-file={pki.API_SERVER.key}",
            f"--client-ca-file={pki.authority()}",
            f"--kubelet-certificate-authority={pki.authority()}",
            f"--kubelet-client-certificate={pki.API_SERVER_TO_KUBELETS.certificate}",
            f"--kubelet-client-key={pki.API_SERVER_TO_KUBELETS.key}",
            # Otherwise, logs and exec resolve the names of the Kubernetes nodes in the host's DNS.
            "--kubelet-preferred-address-types=InternalIP",
            "--authorization-mode=Node,RBAC",
            "--enable-admission-plugins=NodeRestriction",
            f"--service-account-issuer=https://kubernetes.default.svc.{CLUSTER_DOMAIN}",
            f"--service-account-key-file={pki.service_account_key()}",
            f"--service-account-signing-key-file={pki.service_account_key()}",
            f"--service-cluster-ip-range={SERVICE_RANGE}",
            f"--default-not-ready-toleration-seconds={TOLERATION_SECONDS}",
            f"--default-unreachable-toleration-seconds={TOLERATION_SECONDS}",
            "--allow-privileged=true",
            "--profiling=false",
        ),
        _GROUP,
    )


def start_controllers(binaries: Path) -> None:
    """Start the components that need the API server but no Kubernetes node."""
    for identity in _CLIENTS:
        pki.write_kubeconfig(identity, pki.kubeconfig_of(identity))
    CONTROLLER_MANAGER.start(
        inside(
            binaries / "kube-controller-manager",
            f"--kubeconfig={pki.kubeconfig_of(pki.CONTROLLER_MANAGER)}",
            "--leader-elect=false",
            "--bind-address=127.0.0.1",
            "--use-service-account-credentials=true",
            f"--service-account-private-key-file={pki.service_account_key()}",
            f"--root-ca-file={pki.authority()}",
            f"--cluster-signing-cert-file={pki.authority()}",
            f"--cluster-signing-key-file={pki.authority_key()}",
            f"--node-monitor-grace-period={NODE_GRACE_SECONDS}s",
            "--node-monitor-period=2s",
            "--node-eviction-rate=10",
            f"--flex-volume-plugin-dir={state_directory() / 'volume-plugins'}",
        ),
        _GROUP,
    )
    SCHEDULER.start(
        inside(
            binaries / "kube-scheduler",
            f"--kubeconfig={pki.kubeconfig_of(pki.SCHEDULER)}",
            "--leader-elect=false",
            "--bind-address=127.0.0.1",
        ),
        _GROUP,
    )
    DNS.start(inside(binaries / "coredns", f"-conf={_write_corefile()}"), _GROUP)
    PROXY.start(inside(binaries / "kube-proxy", f"--config={_write_proxy_config(binaries)}"), _GROUP)


def stop_controllers() -> None:
    """Stop everything that `start_controllers` starts."""
    for daemon in (CONTROLLER_MANAGER, SCHEDULER, DNS, PROXY):
        daemon.stop()


def stop_api_server() -> None:
    """Stop the API server, and then stop etcd gracefully, so that its directory has every acknowledged write.

    The API server gets a short grace period. It would wait for its watchers to disconnect, and it has no state of its
    own.
    """
    API_SERVER.stop(grace_seconds=2)
    ETCD.stop(grace_seconds=20)


def _write_corefile() -> Path:
    """Configure CoreDNS as AKS does. A name that is asked for too early stays missing for 30 seconds."""
    return put(
        state_directory() / "config" / "Corefile",
        f""".:53 {{
    bind {DNS_ADDRESS}
    errors
    kubernetes {CLUSTER_DOMAIN} in-addr.arpa {{
        kubeconfig {pki.kubeconfig_of(pki.DNS)}
        ttl 30
    }}
    cache 30
}}
""",
    )


def _proxy_mode(binaries: Path) -> str:
    """Return nftables if Kubernetes, the kernel and nft all support that mode."""
    has_nftables = (
        version_in(run([binaries / "kube-proxy", "--version"])) >= (1, 31)
        and version_in(platform.release()) >= (5, 13)
        and version_in(run(["nft", "--version"])) >= (1, 0, 1)
    )
    return "nftables" if has_nftables else "iptables"


def _write_proxy_config(binaries: Path) -> Path:
    mode = _proxy_mode(binaries)
    config = {
        "apiVersion": "kubeproxy.config.k8s.io/v1alpha1",
        "kind": "KubeProxyConfiguration",
        "mode": mode,
        "bindAddress": "0.0.0.0",
        "healthzBindAddress": "127.0.0.1:10256",
        "metricsBindAddress": "127.0.0.1:10249",
        "clientConnection": {"kubeconfig": str(pki.kubeconfig_of(pki.PROXY))},
        "clusterCIDR": POD_RANGE,
        "hostnameOverride": PROXY_MACHINE.name,
        "conntrack": {"maxPerCore": 0},
        mode: {"minSyncPeriod": "100ms"},
    }
    return put(state_directory() / "config" / "kube-proxy.json", json.dumps(config, indent=1))
