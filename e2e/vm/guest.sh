#!/usr/bin/env bash
# The checks of `make demo-vm`. An ordinary user, who owns the checkout, runs them in the virtual machine.
set -euo pipefail
trap 'echo "This check failed: $BASH_COMMAND"' ERR

# Prints what `make cluster-down` must restore.
host_state() {
  ip -brief link | cut -d' ' -f1
  ip netns list
  ip route
  losetup --list
  sudo sysctl fs.inotify kernel.panic kernel.panic_on_oops vm.overcommit_memory
  find /sys/fs/cgroup /var/lib -maxdepth 1 -name 'ccf*'
  pgrep --list-name 'containerd|dockerd|kube|etcd|pause'
}

grep PRETTY_NAME /etc/os-release
uname --kernel-release
containerd --version
python3 --version
test "$(stat --file-system --format=%T /sys/fs/cgroup)" = cgroup2fs
systemctl --quiet is-active docker
before=$(host_state)

sudo make cluster
# Package upgrades reload systemd, which then disables the cgroup controllers that it does not use, if it can.
sudo systemctl daemon-reload
sudo make demo
sudo .venv/bin/python -B -m pytest --quiet -p no:cacheprovider tests/tooling/cluster/test_disks.py
sudo make cluster-down

diff <(echo "$before") <(host_state)
diff /dev/null <(find . -user root)
echo "All checks passed in the virtual machine."
