---
setup_postgresql_version: 18
# Additional lines for postgresql.conf.
setup_postgresql_settings: ""
# Where servers are kept between runs. noxfile.py sets it in integration_config.yml.
setup_postgresql_servers: ""
