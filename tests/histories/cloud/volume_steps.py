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
