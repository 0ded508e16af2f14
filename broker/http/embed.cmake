# cmake -DDIRECTORY=… -DNAMES=… -DFUNCTION=… -DOUTPUT=… -P embed.cmake: defines a function of console_files.h.
set(entries "")
foreach(name ${NAMES})
  file(READ ${DIRECTORY}/${name} content)
  string(APPEND entries "      {\"${name}\", R\"embedded(${content})embedded\"},\n")
endforeach()
file(WRITE ${OUTPUT} "#include \"broker/http/console_files.h\"

const std::map<std::string_view, std::string_view>& strandlog::http::${FUNCTION}() {
  static const std::map<std::string_view, std::string_view> kFiles = {
${entries}  };
  return kFiles;
}
")
