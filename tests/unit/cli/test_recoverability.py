import pytest

from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.cli.governance.recoverability import recoverability

ROLES = {"P": "Participant", "O": "Owner", "N": "NonParticipant", "p": "Participant", "n": "NonParticipant"}


def members_with_roles(roles: str) -> list[ConsortiumMember]:
    """Return one member for each role letter. Lower case means that the member has not acknowledged the state."""
    status = {True: "Active", False: "Accepted"}
    return [ConsortiumMember(f"{role}{n}", f"{n}", status[role.isupper()], ROLES[role]) for n, role in enumerate(roles)]


@pytest.mark.parametrize(
    ("roles", "threshold", "style", "needed"),
    [
        ("PPP", 2, "good", []),
        ("PPN", 2, "warn", ["P0", "P1"]),
        ("PPp", 2, "warn", ["P0", "P1"]),
        ("Ppp", 2, "bad", []),
        ("NN", 1, "bad", []),
        ("O", 1, "warn", ["O0"]),
        ("OPP", 2, "warn", ["O0"]),
        ("OP", 2, "warn", ["O0"]),
        ("PP", None, "dim", []),
        ("PPPP", 2, "warn", []),
        ("PPPp", 2, "warn", []),
        ("PPpp", 2, "warn", ["P0", "P1"]),
        ("PPPP", 3, "good", []),
        ("PPPN", 2, "good", []),
        ("PPP", 3, "warn", ["P0", "P1", "P2"]),
    ],
)
def test_recoverability_depends_on_member_roles_and_the_threshold(
    roles: str, threshold: int | None, style: str, needed: list[str], wording
) -> None:
    found = recoverability(members_with_roles(roles), threshold)
    assert found.style == style
    assert all(name in found.words for name in needed)
    assert found.words == wording


@pytest.mark.parametrize(("roles", "asks"), [("PPp", True), ("PPN", False), ("PPn", False)])
def test_the_fix_is_an_acknowledgement_if_an_inactive_member_would_hold_a_share(roles: str, asks: bool) -> None:
    fix = recoverability(members_with_roles(roles), 2).fix
    assert ("acknowledge" in fix) is asks
    assert ("lower recovery threshold" in fix) is not asks
