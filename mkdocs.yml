# The documentation site. Build it with `make docs-site`.
site_name: ccf-operator
site_description: A Kubernetes operator for the Confidential Consortium Framework
site_dir: build/site
use_directory_urls: false
strict: true

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false # Use the reader's system fonts.
  features: [content.code.copy, navigation.footer, navigation.top, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

plugins:
  - search
  # The list of pages in docs/README.md is also the site's navigation.
  - literate-nav:
      nav_file: README.md
      implicit_index: true

markdown_extensions:
  - sane_lists
  - tables
  - toc:
      permalink: true
      # Generate the same anchors as GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.quotes:
      callouts: true # GitHub alerts, such as `> [!WARNING]`
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
