"""Patterns that RE2 accepts, grouped by what `std::regex` of libstdc++ 12 does with them."""

USABLE = [
    *("", "/node/.*", r"/app/accounts/\{id\}", r"/app/\{id}", "/app/[{]id[}]", "^/(?:app|gov)/[^/]+?$", r"/a\\z\b"),
    *(r"[\w.-]+", r"[-\w]", "[a-z-_]", "[[:alpha:]_]", "[[]", r"[\x20-\x7e]", r"[\x80-\xff]", "/café", "[a-z-é]"),
    *("[0-9a-f]{64}", "(/[a-z]{1,20}){2,}", ".{0,1000}"),
]
REFUSED_AT_ADMISSION = [
    *("/app/accounts/{id}", r"/a\\{id}", "a{", "a{,3}", "a{1, 2}", "^*", "a$?", r"\b+", r"\x{41}", r"\p{L}", r"\101"),
    *(r"[\w-.]", "[[:alpha:]-_]", "[[:word:]]", "[[:^digit:]]", "[[.]", r"[\x00-\xff]", "[a-é]"),
]
MISREAD = [r"\A/node/.*", r"/node/.*\z", r"[^\pL]+", r"\Q/app\E"]
"""CCF compiles these, but reads each escape as a letter."""
FOUND_BY_THE_OPERATOR = [f"({'a' * 100}){{1000}}", "a{0999999}", "a{02,1}", "[](]", "[])]", r"[\001-\010]", "[1-[.a.]]"]
