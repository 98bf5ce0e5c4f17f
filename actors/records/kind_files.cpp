#include "actors/records/kind_files.hpp"

#include "actors/records/interface_file.hpp"
#include "actors/records/layout_file.hpp"
#include "actors/records/names_file.hpp"
#include "persistence/errors.hpp"

#include <stdexcept>

namespace troupe {

void kind_files::operator()(const std::string& kind, const state_machine* machine, program_version used) {
  const std::pair key{kind, std::type_index{machine != nullptr ? typeid(*machine) : typeid(void)}};
  if (checked_.contains(key))
    return;
  const auto path = data_directory_ + "/kinds/" + kind;
  const starting_program program{machine, machine == nullptr};
  const auto own = interface_of(program);
  if (const auto recorded = read_interface(files_, path); !recorded.empty() && recorded != own)
    throw std::runtime_error{"each group of the kind \"" + kind + "\" is a " + recorded + ", and this program makes a "
                             + std::string{own} + ". Nothing was changed. Give the new groups another kind. If the "
                             + "program that ran last was the wrong one, delete " + path + "/interface"};
  if (machine != nullptr) {
    check_message_layouts(files_, path + "/message-layout", *machine, used);
    check_field_names(files_, path + "/field-names", *machine, used);
    check_new_fields(files_, path + "/layout", *machine, used);
  }
  // As at a node, a full disk records nothing, and stops nothing.
  if (!files_.exists(path) && !if_room([&] { files_.make_directories(path); }))
    return;
  if (machine != nullptr) {
    check_and_record_layouts(files_, path + "/layout", *machine, used, machine->highest_program_version());
    record_message_layouts(files_, path + "/message-layout", *machine);
    record_field_names(files_, path + "/field-names", *machine);
  }
  record_interface(files_, path, program);
  checked_.insert(key);
}

} // namespace troupe
