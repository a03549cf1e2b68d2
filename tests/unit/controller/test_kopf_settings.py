"""Settings that work around the behaviour of kopf."""

import kopf

from ccf_operator.controller.watches.kopf_handlers import configure


def test_streamed_lists_stay_off_even_if_kopf_enables_them_by_default():
    settings = kopf.OperatorSettings()
    settings.watching.initial_streaming = True
    configure(settings)
    assert settings.watching.initial_streaming is False
