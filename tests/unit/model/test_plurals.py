from ccf_operator.model.plurals import counted


def test_noun_is_singular_only_for_a_count_of_one() -> None:
    assert [counted(number, "node") for number in (0, 1, 2)] == ["0 nodes", "1 node", "2 nodes"]
