"""Boots a disk with QEMU's software emulation, which needs no KVM."""

import os
import re
from pathlib import Path


def command(root: Path, disk: Path, console_log: Path, slowdown: int) -> list[str]:
    """Return the command that runs demo.service, prints its output, and exits when the guest powers off."""
    kernel_arguments = [
        *("root=/dev/vda", "rw", "console=ttyS0", "panic=-1", "systemd.wants=demo.service"),
        "mitigations=off",  # They make every system call much slower in an emulator.
        *_slow_clock(slowdown),
    ]
    return [
        *("qemu-system-x86_64", "-nodefaults", "-no-reboot", "-display", "none", "-nic", "none"),
        *("-accel", "tcg,thread=multi,tb-size=2047", "-cpu", "Nehalem"),
        *("-smp", str(min(os.cpu_count() or 1, 8)), "-m", "8G", "-device", "virtio-rng-pci"),
        *("-drive", f"file={disk},format=raw,if=virtio,cache=unsafe"),
        *("-kernel", str(root / "vmlinuz"), "-initrd", str(root / "initrd.img")),
        *("-append", " ".join(kernel_arguments)),
        *("-serial", f"file:{console_log}", "-serial", "stdio"),
    ]


def _slow_clock(slowdown: int) -> list[str]:
    """Return kernel arguments that slow the guest's clock, by overstating the frequency of the CPU's time counter.

    This scales every time limit, including those of Kubernetes, the operator and CCF.
    """
    bogomips = re.findall(r"^bogomips\s*: (\d+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)[0]
    kilohertz = int(bogomips) * 500  # On x86-64, BogoMIPS is twice the counter's frequency in MHz.
    return [f"tsc_early_khz={kilohertz * slowdown}", "tsc=reliable", "clocksource=tsc"]
