# Writes a C++ file that defines console::embedded_files() with the files of a directory.
#   cmake -DOUTPUT=FILE [-DDIRECTORY=DIRECTORY] -P embed.cmake
set(names "")
if(DIRECTORY)
  file(GLOB names RELATIVE ${DIRECTORY} ${DIRECTORY}/*)
endif()
set(entries "")
foreach(name ${names})
  file(SIZE ${DIRECTORY}/${name} size)
  file(READ ${DIRECTORY}/${name} digits HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" escaped "${digits}")
  string(APPEND entries "      {\"${name}\", {\"${escaped}\", ${size}}},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"console/backend/assets.h\"

const std::map<std::string_view, std::string_view>& console::embedded_files() {
  static const std::map<std::string_view, std::string_view> files = {
${entries}  };
  return files;
}
")
