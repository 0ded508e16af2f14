name: Toolchain
description: Installs GCC, CMake and Python from conda-forge into a Debian container, whose own are too old.

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
        post-cleanup: none
    - shell: bash
      run: |
        prefix=/opt/toolchain
        create() {
          micromamba create --quiet --yes --override-channels -c conda-forge --prefix "$prefix/$1" "${@:2}"
        }
        # Each has its own prefix, and GCC comes without its dependencies, so that no library hides Debian's.
        create gcc --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}_linux-64=16 \
          {libgcc,libstdcxx,libgomp,libsanitizer}=16 {binutils,ld}_impl_linux-64
        create cmake cmake=4.4
        create python "python=$(<.python-version)"

        ln -s "$prefix"/cmake/bin/{cmake,cpack,ctest} "$prefix"/python/bin/python{3,"$(<.python-version)"} /usr/local/bin
        # With this sysroot, GCC finds Debian's headers and libraries.
        for name in cc c++ gcc g++; do
          printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/gcc/bin/x86_64-conda-linux-gnu-$name" >"/usr/local/bin/$name"
          chmod +x "/usr/local/bin/$name"
        done
        # By default, ccache identifies a compiler by its file's time, which is new in every run.
        echo "CCACHE_COMPILERCHECK=%compiler% --version" >>"$GITHUB_ENV"
        # Programs need this GCC's libstdc++, so the file must sort before Debian's.
        echo "$prefix/gcc/lib" >/etc/ld.so.conf.d/00-toolchain.conf
        ldconfig
