"""Steps for the tests of spare and skipped volumes."""


def lose_host(history, host):
    history.cluster.power_off(host)
    history.cluster.declare_host_lost(host, deleted=False, lingers=False)


def host_in(history, zone):
    return next(host for host in history.trusted_machines() if history.cluster.zone(host) == zone)


def run_for(history, seconds, step, until=lambda: False):
    began = history.now
    while (history.now - began).total_seconds() < seconds and not until():
        history.reconcile()
        history.pass_time(step)
    return (history.now - began).total_seconds()


def run_until(history, is_done, seconds, step=10):
    """Return how many seconds it takes until `is_done()`, which must be at most `seconds`."""
    waited = run_for(history, seconds, step, is_done)
    assert is_done(), f"{history.status.message}\n{history.status.next_step}"
    return waited


def give_disks_a_size(history, size="10Gi"):
    for name in history.cluster.claims:
        history.cluster.storage.add_disk(name, size)


def set_size(history, size):
    storage = history.spec.storage.model_copy(update={"size": size})
    history.spec = history.spec.model_copy(update={"storage": storage})
    history.generation += 1


def condition(history, kind):
    return next(it for it in history.status.conditions if it.type == kind)
