# The site's settings. build.py appends the navigation, which it derives from docs/README.md.
site_name: sqsd
use_directory_urls: false # pages keep their relative paths, so the site works below any URL
extra_css: [site.css]
validation:
  invalid_links: true
  invalid_link_anchors: true
theme:
  font: false # no requests to other hosts
  features: [content.code.copy, navigation.footer, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
# Only what GitHub also renders, with the same anchors.
markdown_extensions:
  - tables
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format ""}
