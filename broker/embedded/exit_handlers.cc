#include "broker/embedded/exit_handlers.h"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <map>
#include <span>
#include <string_view>

// The linker's --wrap sends this library's registrations of static destructors here.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" int __real___cxa_atexit(void (*handler)(void*), void* argument, void* library);
extern "C" int __wrap___cxa_atexit(void (*)(void*), void*, void*) { return 0; }
extern "C" void* __dso_handle;
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace strandlog::broker {
namespace {

static_assert(sizeof(void*) == sizeof(Elf64_Addr), "only 64-bit relocations are read");

template <class T>
T* at_address(Elf64_Addr address) {
  return reinterpret_cast<T*>(address);  // NOLINT(performance-no-int-to-ptr)
}

class LoadedLibrary {
 public:
  explicit LoadedLibrary(const dl_phdr_info& info) : base_(info.dlpi_addr) {
    for (const Elf64_Phdr& header : std::span(info.dlpi_phdr, info.dlpi_phnum)) {
      const Elf64_Addr begin = base_ + header.p_vaddr;
      if (header.p_type == PT_GNU_RELRO)
        read_only_ = {page_of(begin), page_of(begin + header.p_memsz)};
      if (header.p_type != PT_DYNAMIC) continue;
      for (const auto* entry = at_address<const Elf64_Dyn>(begin); entry->d_tag != DT_NULL; ++entry)
        dynamic_[entry->d_tag] = entry->d_un.d_val;
    }
  }

  void redirect(std::string_view import, Elf64_Addr target) {
    for (const auto& [table, size] :
         {std::pair(DT_JMPREL, DT_PLTRELSZ), std::pair(DT_RELA, DT_RELASZ)}) {
      for (const Elf64_Rela& one :
           std::span(find<const Elf64_Rela>(table), dynamic_[size] / sizeof(Elf64_Rela))) {
        const Elf64_Sym& symbol = find<const Elf64_Sym>(DT_SYMTAB)[ELF64_R_SYM(one.r_info)];
        if (find<const char>(DT_STRTAB) + symbol.st_name == import)
          write(base_ + one.r_offset, target);
      }
    }
  }

 private:
  static Elf64_Addr page_of(Elf64_Addr address) {
    return address - address % static_cast<Elf64_Addr>(::getpagesize());
  }

  // Some loaders add the base address to these entries, and some do not.
  template <class T>
  T* find(Elf64_Sxword tag) {
    const Elf64_Addr address = dynamic_[tag];
    return at_address<T>(address < base_ ? base_ + address : address);
  }

  void write(Elf64_Addr slot, Elf64_Addr value) const {
    const bool is_protected = slot >= read_only_.first && slot < read_only_.second;
    void* page = at_address<void>(page_of(slot));
    if (is_protected && ::mprotect(page, 1, PROT_READ | PROT_WRITE) != 0) return;
    *at_address<Elf64_Addr>(slot) = value;
    if (is_protected) ::mprotect(page, 1, PROT_READ);
  }

  Elf64_Addr base_;
  std::pair<Elf64_Addr, Elf64_Addr> read_only_;
  std::map<Elf64_Sxword, Elf64_Xword> dynamic_;
};

}  // namespace

void run_before_unload(void (*handler)(void*)) {
  __real___cxa_atexit(handler, nullptr, &__dso_handle);
}

void ignore_exit_handlers_of(const char* file_name_prefix) {
  const auto visit = [](dl_phdr_info* info, size_t, void* prefix) {
    const std::string_view path = info->dlpi_name;
    if (path.substr(path.rfind('/') + 1).starts_with(*static_cast<const char**>(prefix)))
      LoadedLibrary(*info).redirect("__cxa_atexit",
                                    reinterpret_cast<Elf64_Addr>(&__wrap___cxa_atexit));
    return 0;
  };
  ::dl_iterate_phdr(visit, static_cast<void*>(&file_name_prefix));
}

}  // namespace strandlog::broker
