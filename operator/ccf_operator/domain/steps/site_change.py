"""The step through which all others change the role of a site."""

from ccf_operator.domain.archive.site_changes import SiteChange
from ccf_operator.domain.archive.site_state import next_site
from ccf_operator.domain.draft import Draft


def change_site(draft: Draft, change: SiteChange) -> None:
    """Replace `status.archive`. Any earlier reference to it is then outdated."""
    draft.status.archive = next_site(draft, change)
