"""The limits of the JavaScript engine."""

import pytest

from ccf_operator.constitution import engine


def test_module_that_queues_jobs_forever_is_interrupted(monkeypatch):
    monkeypatch.setattr(engine, "SECONDS", 1)
    with pytest.raises(engine.Thrown, match="runs for more than"):
        engine.exported_functions("(async () => { for (;;) await 0 })()")
