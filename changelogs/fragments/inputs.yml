---
breaking_changes:
  - >-
    Names - a name or pattern that matches nothing is an error if it would match an undeclared role, schema, object or
    database with its case ignored, its ends trimmed or its commas split. Correct the name. If the two differ on purpose,
    name the existing one too, and delete a retirement whose role is gone. Such a directory user is omitted with a warning.
  - >-
    Names - a name or pattern that is enclosed in curly quotes, or begins or ends with a space or an invisible character, is
    an error unless it matches something, and always in the offline check. Retype it. If a role or object really has such a
    name, take its entry from a new export.
  - >-
    Manifests - an unquoted element of ``search_path`` or ``temp_tablespaces`` cannot have capitals. Write it in lowercase,
    as ``ALTER ROLE`` reads it, or enclose it in double quotes within the value to keep the current setting.
  - >-
    Manifests - a directory's files are read whatever the case of their suffix, as in ``AUDIT.YML``, and a name such as
    ``audit.yml.txt`` or a manifest with the suffix ``.json`` is an error there. Rename or move any such file.
  - >-
    Manifests - the size, the nesting and the expanded entries are limited, so that a runaway file no longer exhausts the
    controller's memory. Split a manifest that exceeds the limits in the manifest reference by database.
bugfixes:
  - Manifests - JSON with an escaped emoji is read, and a time zone offset such as ``+01:75`` is refused in a file.
  - Manifests - the error for another encoding, a control character or an indenting tab names the file, the line and the cause.
  - Plans - a plan file can have a byte order mark.
