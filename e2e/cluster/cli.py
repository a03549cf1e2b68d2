"""The command line of the test cluster."""

import argparse
import os
import signal
import sys
from collections.abc import Sequence
from pathlib import Path

from e2e.cluster import (
    autoscaler,
    csi,
    faults,
    images,
    lifecycle,
    machine,
    network,
    network_policies,
    pki,
    prerequisites,
    volumes,
    zonal_disks,
)
from e2e.cluster.api import administrator
from e2e.cluster.binaries import cluster_binaries
from e2e.cluster.layout import EXT4_STORAGE_CLASS, SHAPES
from e2e.cluster.say import ClusterError, say

_TOOLS = ("kubectl", "helm")
_TEST_TOOLS = {"go": prerequisites.go, "npm": prerequisites.npm}


def main(arguments: Sequence[str]) -> int:
    try:
        if arguments and arguments[0] in _TOOLS:
            _run_tool(arguments[0], arguments[1:])
        os.umask(0o022)  # Containers run as other users, and sudo keeps a stricter umask.
        os.environ["PATH"] += ":/usr/sbin:/sbin"  # On Debian, `su` and `sudo env PATH=…` omit these.
        _run(_parser().parse_args(arguments))
    except ClusterError as error:
        print(f"cluster: {error}", file=sys.stderr)
        return 1
    return 0


def _run_tool(tool: str, arguments: Sequence[str]) -> None:
    os.environ["KUBECONFIG"] = str(pki.administrator_kubeconfig())
    os.execv(cluster_binaries() / tool, [tool, *arguments])


def _run(parsed: argparse.Namespace) -> None:
    match parsed.command:
        case "check":
            prerequisites.ensure(*(_TEST_TOOLS[name] for name in parsed.tool))
            say("this computer meets the prerequisites")
        case "up":
            lifecycle.up()
        case "down":
            lifecycle.down()
        case "status":
            print(lifecycle.status())
        case "kubeconfig":
            print(pki.administrator_kubeconfig())
        case "binaries":
            print(cluster_binaries())
        case "image":
            _image(parsed)
        case "machine":
            _machine(parsed)
        case "shape":
            with lifecycle.one_at_a_time():
                lifecycle.reshape(SHAPES[parsed.name])
                for image in parsed.image:
                    images.share(image)
            say(f"the cluster has the shape {parsed.name}")
        case "policies":
            _policies(parsed)
        case "autoscaler":
            programs = autoscaler.build()
            with lifecycle.one_at_a_time():
                autoscaler.start(administrator(), programs, parsed.boot_seconds)
            say("the Cluster Autoscaler runs until the shape changes")
        case "kubelet":
            with lifecycle.one_at_a_time():
                for one in faults.machines_named(parsed.machine):
                    lifecycle.restart_kubelet(one)
                    say(f"the kubelet of {one.name} has restarted")
        case "etcd":
            with lifecycle.one_at_a_time():
                _etcd(parsed)
        case "api":
            _api(parsed)
        case "partition":
            faults.partition(administrator(), parsed.namespace, parsed.pods, parsed.others)
            say(f"no packet passes between {parsed.pods} and {parsed.others}")
        case "heal":
            network.heal_partitions(parsed.namespace)
            say(f"packets pass between {'all pods' if parsed.namespace is None else 'those of ' + parsed.namespace}")
        case "process":
            sent = signal.Signals[f"SIG{parsed.signal.upper().removeprefix('SIG')}"]
            reached = faults.signal_containers(administrator(), parsed.namespace, parsed.pods, parsed.container, sent)
            say(f"{sent.name} sent to {parsed.pods}, processes {', '.join(map(str, reached))}")
        case "volume":
            _volume(parsed)


def _image(parsed: argparse.Namespace) -> None:
    if parsed.action == "load":
        print(images.load(parsed.image))
        return
    if parsed.action == "name":
        print(images.identity(Path(parsed.archive))[0])
        return
    if parsed.action == "tag":
        print(images.tag(parsed.image, parsed.name))
        return
    arguments = dict(argument.partition("=")[::2] for argument in parsed.build_arg)
    context = Path(parsed.context).resolve()
    dockerfile = Path(parsed.file).resolve() if parsed.file else context / "Dockerfile"
    if not dockerfile.is_file():
        raise ClusterError(f"there is no {dockerfile}")
    print(images.build(parsed.name, context, dockerfile, arguments))


def _machine(parsed: argparse.Namespace) -> None:
    chosen = faults.machines_named(parsed.machine)
    names = ", ".join(one.name for one in chosen)
    with lifecycle.one_at_a_time():
        if parsed.action == "kill":
            machine.power_off(*chosen)
            say(f"powered off: {names}")
        elif parsed.action == "delete":
            lifecycle.delete_machines(chosen)
            say(f"deleted: {names}")
        elif parsed.action == "isolate":
            network.isolate(chosen)
            say(f"cut off from the rest of the cluster: {names}")
        else:
            lifecycle.start_machines(chosen, parsed.disk_speed)
            say(f"ready again: {names}")


def _policies(parsed: argparse.Namespace) -> None:
    if parsed.action == "ignore":
        network_policies.ignore()
        say("nothing enforces NetworkPolicies")
        return
    programs = network_policies.build()
    with lifecycle.one_at_a_time():
        network_policies.enforce(programs)
    say("kube-router enforces NetworkPolicies")


def _etcd(parsed: argparse.Namespace) -> None:
    if parsed.action == "save":
        lifecycle.save_objects(parsed.name)
        say(f"etcd is saved as {parsed.name}")
    else:
        lifecycle.restore_objects(parsed.name)
        say(f"etcd is restored from {parsed.name}")


def _api(parsed: argparse.Namespace) -> None:
    for one in faults.machines_named(parsed.machine):
        if parsed.action == "cut":
            network.cut_api(one)
            say(f"the kubelet of {one.name} is cut off from the API server")
        else:
            network.restore_api(one)
            say(f"the kubelet of {one.name} reaches the API server")


def _volume(parsed: argparse.Namespace) -> None:
    api = administrator()
    if parsed.action == "recycle":
        with lifecycle.one_at_a_time():
            print("\n".join(volumes.recycle(api)))
        return
    match parsed.action:
        case "csi":
            programs = csi.build()
            with lifecycle.one_at_a_time():
                csi.start(api, programs)
            print(csi.CLASS)
        case "zonal":
            programs = zonal_disks.build()
            with lifecycle.one_at_a_time():
                zonal_disks.start(api, programs)
            print(zonal_disks.CLASS)
        case "ext4":
            with lifecycle.one_at_a_time():
                volumes.offer_ext4(api)
            print(EXT4_STORAGE_CLASS)
        case "small":
            print("\n".join(volumes.offer_small(api, parsed.size)))
        case "resize":
            volumes.resize(api, parsed.namespace, parsed.claim, parsed.size)
            say(f"{parsed.claim} has {parsed.size}")
        case "freeze":
            with lifecycle.one_at_a_time():
                volumes.freeze(api, parsed.namespace, parsed.claim)
            say(f"writes to {parsed.claim} are blocked")
        case "thaw":
            volumes.thaw(api, parsed.namespace, parsed.claim)
            say(f"{parsed.claim} accepts writes")
        case "fill":
            volumes.fill(api, parsed.namespace, parsed.claim)
            say(f"{parsed.claim} is full")
        case "drain":
            volumes.drain(api, parsed.namespace, parsed.claim)
            say(f"{parsed.claim} has space again")
        case _:
            _files(parsed, volumes.path_of(api, parsed.namespace, parsed.claim))


def _files(parsed: argparse.Namespace, directory: Path) -> None:
    match parsed.action:
        case "path":
            print(directory)
        case "wipe":
            volumes.wipe(directory)
            say(f"{parsed.claim} is empty")
        case "damage":
            for file in volumes.select(directory, parsed.pattern):
                if parsed.flip is not None:
                    volumes.flip_byte(file, parsed.flip)
                elif parsed.truncate is not None:
                    volumes.truncate(file, parsed.truncate)
                else:
                    file.unlink()
                print(file)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="cluster", description="A real Kubernetes cluster on this machine.")
    commands = parser.add_subparsers(dest="command", required=True)
    check = commands.add_parser("check", help="check this computer, and install the missing Debian packages")
    check.add_argument("--tool", action="append", default=[], choices=_TEST_TOOLS, help="also require this program")
    commands.add_parser("up", help="bring the cluster up, or back to health")
    commands.add_parser("down", help="remove the cluster completely")
    commands.add_parser("status", help="show which components are running")
    commands.add_parser("kubeconfig", help="print the path of the kubeconfig")
    commands.add_parser("binaries", help="print the directory of the programs, building them if missing")
    for tool in _TOOLS:
        commands.add_parser(tool, help=f"run {tool} on this cluster")
    _add_image(commands.add_parser("image", help="build images and load them into the Kubernetes nodes"))

    one_machine = commands.add_parser("machine", help="power Kubernetes nodes off or on, delete or isolate them")
    one_machine.add_argument("action", choices=("kill", "start", "delete", "isolate"))
    one_machine.add_argument("machine", help="numbers or names, separated by commas, or `all`")
    one_machine.add_argument("--disk-speed", type=int, help="for `start`: bytes per second of each ext4 volume")

    shape = commands.add_parser("shape", help="change the number of Kubernetes nodes and their kubelets' settings")
    shape.add_argument("name", choices=SHAPES)
    shape.add_argument("--image", action="append", default=[], help="copy this loaded image to the added nodes")

    policies = commands.add_parser("policies", help="start or stop the enforcement of NetworkPolicies")
    policies.add_argument("action", choices=("enforce", "ignore"))

    scaler = commands.add_parser("autoscaler", help="run the Cluster Autoscaler until the shape changes")
    scaler.add_argument("--boot-seconds", type=int, default=autoscaler.BOOT_SECONDS, help="how long a new node takes")

    kubelet = commands.add_parser("kubelet", help="restart kubelets while their containers keep running")
    kubelet.add_argument("action", choices=("restart",))
    kubelet.add_argument("machine", help="a number, a name or `all`")

    etcd = commands.add_parser("etcd", help="save or restore a backup of etcd")
    etcd.add_argument("action", choices=("save", "restore"))
    etcd.add_argument("name", help="the name of the backup")

    api = commands.add_parser("api", help="cut kubelets off from the API server while their pods keep running")
    api.add_argument("action", choices=("cut", "restore"))
    api.add_argument("machine", nargs="?", default="all", help="a number, a name or `all` (the default)")

    parted = commands.add_parser("partition", help="drop the packets between pods, both ways")
    parted.add_argument("pods", metavar="POD[,POD]", help="pods; NAMESPACE/POD for another namespace")
    parted.add_argument("--from", dest="others", metavar="POD[,POD]", required=True, help="also `host`: this machine")
    _add_namespace(parted)
    heal = commands.add_parser("heal", help="remove all partitions, or those of one namespace")
    heal.add_argument("--namespace", "-n")

    process = commands.add_parser("process", help="signal containers' processes from outside, all at once")
    process.add_argument("action", choices=("kill",))
    process.add_argument("pods", metavar="POD[,POD]")
    process.add_argument("--container", default="ccf")
    process.add_argument("--signal", default="KILL")
    _add_namespace(process)

    _add_volume(commands.add_parser("volume", help="find, free, freeze, wipe or damage volumes"))
    return parser


def _add_namespace(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--namespace", "-n", default="default")


def _add_image(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True)
    build = actions.add_parser("build", help="build, unless nothing changed; prints the archive's path")
    build.add_argument("name", metavar="NAME:TAG")
    build.add_argument("context", metavar="DIR")
    build.add_argument("--file", "-f", help="the Dockerfile; DIR/Dockerfile if not given")
    build.add_argument("--build-arg", action="append", default=[], metavar="NAME=VALUE")
    tag = actions.add_parser("tag", help="tag a loaded image; prints the full new name")
    tag.add_argument("image", metavar="IMAGE")
    tag.add_argument("name", metavar="NAME:TAG")
    load = actions.add_parser("load", help="load an image into all running nodes; prints its full name")
    load.add_argument("image", metavar="NAME:TAG|ARCHIVE")
    name = actions.add_parser("name", help="check a docker archive, and print the name of its image")
    name.add_argument("archive", metavar="ARCHIVE")


def _add_volume(parser: argparse.ArgumentParser) -> None:
    actions = parser.add_subparsers(dest="action", required=True)
    actions.add_parser("recycle", help="erase the volumes of deleted PVCs, and make them available again")
    actions.add_parser("csi", help="offer volumes that have snapshots; prints the name of both of their classes")
    actions.add_parser("zonal", help="offer zonal disks that attach after a delay; prints their class")
    actions.add_parser("ext4", help="offer volumes that lose unsynced writes in a power cut; prints their class")
    small = actions.add_parser("small", help="offer volumes of a few MB, in the StorageClass `small`")
    small.add_argument("--size", required=True, metavar="SIZE", help="e.g. 4m")
    for action, help_text in (
        ("resize", "give a small volume another size"),
        ("freeze", "block all writes to an ext4 volume"),
        ("thaw", "let the writes to a frozen volume continue"),
        ("fill", "leave no byte free on a small volume or a zonal disk"),
        ("drain", "release the space that `fill` used"),
        ("path", "print the host directory of a PVC"),
        ("wipe", "delete all files on the volume"),
        ("damage", "damage files on the volume"),
    ):
        one = actions.add_parser(action, help=help_text)
        one.add_argument("claim", metavar="PVC")
        _add_namespace(one)
        if action == "resize":
            one.add_argument("--size", required=True, metavar="SIZE", help="e.g. 32m")
        if action == "damage":
            one.add_argument("pattern", help="which files, relative to the volume, e.g. 'gen-0/ledger/ledger_*'")
            how = one.add_mutually_exclusive_group(required=True)
            how.add_argument("--flip", type=int, metavar="OFFSET", help="invert one byte; negative: from the end")
            how.add_argument("--truncate", type=int, metavar="SIZE", help="cut; negative: that many bytes off the end")
            how.add_argument("--remove", action="store_true", help="remove the files")
