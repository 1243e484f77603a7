// A lock key's value as released clients write it. Never change this file.
R"({"host":"web-1","pid":4711,"since_unix_ms":1772366400123})"
