# The manual as a site: `make site`. The pages and their order come from the front pages (tools/manual_site.py).
site_name: lockstep
site_dir: build/site
use_directory_urls: false # so that links work from the file system too
strict: true
theme:
  name: null
  custom_dir: web/manual
  static_templates: [search.html]
hooks: [tools/manual_site.py]
markdown_extensions:
  - sane_lists
  - toc: {permalink: "#"}
