# cmake -DDIRECTORY=… -DOUTPUT=… -P embed.cmake: writes the definition of console_files().
file(GLOB names RELATIVE ${DIRECTORY} ${DIRECTORY}/*)
set(entries "")
foreach(name ${names})
  file(READ ${DIRECTORY}/${name} content)
  string(APPEND entries "      {\"${name}\", R\"embedded(${content})embedded\"},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"broker/http/console_files.h\"

const std::map<std::string_view, std::string_view>& strandlog::http::console_files() {
  static const std::map<std::string_view, std::string_view> kFiles = {
${entries}  };
  return kFiles;
}
")
