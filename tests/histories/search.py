"""The Hypothesis settings for random histories."""

import os

from hypothesis import HealthCheck, settings
from hypothesis import Phase as Step

SEARCH = settings(
    max_examples=int(os.environ.get("CCF_HISTORIES", "60")),
    derandomize="CCF_SOAK" not in os.environ,
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
    phases=[Step.explicit, Step.reuse, Step.generate, Step.shrink],
)
