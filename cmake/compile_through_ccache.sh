#!/bin/sh
# CMake's compiler launcher: hands a compile to ccache. Usage: compile_through_ccache.sh CCACHE COMPILER ARGUMENT...
#
# A precompiled header lies beside the header it is made from, and while an old one lies there ccache counts it among
# what the new one is made from. It then can return one that is out of date. So the old one goes first.
ccache=$1
shift
case " $* " in
  *" c++-header "*)
    output=
    for argument in "$@"; do
      [ "$output" = -o ] && rm -f "$argument"
      output=$argument
    done
    # GCC knows a `#pragma once` header by all its bytes, so a changed comment needs a new precompiled header.
    # Only ccache's depend mode sees that. This file counts too, so that nothing cached without that mode is used.
    export CCACHE_DEPEND=1 CCACHE_EXTRAFILES="$0"
    ;;
esac
# A precompiled header and ccache agree only with these words to ccache.
export CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
exec "$ccache" "$@"
