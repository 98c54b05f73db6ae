//! Limits what a component declares outside its core modules: types, imports, aliases and exports.
//!
//! wasmparser reads nested types by recursion, and copies types with resources at each use. A small component
//! can thus overflow the stack or take gigabytes. A contract needs neither nested types nor resources, so
//! both are refused before wasmparser reads them.

use crate::admission::error::{AdmissionError, invalid, length, limit};
use wasmparser::component_types::{
    ComponentAnyTypeId, ComponentDefinedType, ComponentEntityType, ComponentValType,
};
use wasmparser::types::TypesRef;
use wasmparser::{
    BinaryReader, ComponentExternalKind, ComponentType, ComponentTypeRef, InstanceTypeDeclaration, Payload,
    TypeBounds,
};

/// Most bytes of a component's sections, excluding core modules and custom sections. A contract that uses
/// every interface has about 2,000.
const MAX_BYTES: u64 = 16 << 10;
/// Most types in a component. This also limits how deeply types can refer to each other.
const MAX_TYPES: u64 = 256;

/// Most parts (fields, cases, parameters and so on) of one type, with all types that it refers to expanded.
const MAX_PARTS: u64 = 1000;
/// Most bytes of names in one expanded type. wasmparser compares them all at each use.
const MAX_NAME_BYTES: u64 = 4096;
/// Most imports, exports and lifted or lowered functions. Each is a use of a type. A contract that uses every
/// interface has about 30.
const MAX_USES: u64 = 96;

// First bytes of types and of declarations, from the component model's Binary.md.
const RESOURCE: u8 = 0x3f;
const COMPONENT: u8 = 0x41;
const INSTANCE: u8 = 0x42;
const DECLARES_CORE_TYPE: u8 = 0;
const DECLARES_TYPE: u8 = 1;

/// Running totals over the component's own sections.
#[derive(Default)]
pub(crate) struct ComponentTypes {
    bytes: u64,
    types: u64,
    uses: u64,
    /// Number of types whose expanded size has been checked.
    measured: u32,
}

impl ComponentTypes {
    /// Checks a section of the component itself, not one of a core module.
    pub(crate) fn check(&mut self, section: &Payload<'_>, component: &[u8]) -> Result<(), AdmissionError> {
        let range = match (section, section.as_section()) {
            (
                Payload::ModuleSection { .. } | Payload::ComponentSection { .. } | Payload::CustomSection(_),
                _,
            )
            | (_, None) => return Ok(()),
            (_, Some((_, range))) => range,
        };
        self.bytes += length(range.clone());
        limit("bytes of types, imports and exports", self.bytes, MAX_BYTES)?;
        self.uses += u64::from(match section {
            Payload::ComponentImportSection(imports) => imports.count(),
            Payload::ComponentExportSection(exports) => exports.count(),
            Payload::ComponentCanonicalSection(functions) => functions.count(),
            _ => 0,
        });
        limit(
            "imports, exports and lifted or lowered functions",
            self.uses,
            MAX_USES,
        )?;
        match section {
            Payload::ComponentTypeSection(_) => {
                let content = component
                    .get(range.start as usize..range.end as usize)
                    .unwrap_or_default();
                self.type_section(&mut BinaryReader::new(content, range.start))
            }
            Payload::ComponentImportSection(imports) => imports
                .clone()
                .into_iter()
                .try_for_each(|import| no_resource(Some(import.map_err(invalid)?.ty))),
            // Refuse exported instances. The compiler writes out every name in each of them, and nested
            // instances multiply the names.
            Payload::ComponentExportSection(exports) => exports.clone().into_iter().try_for_each(|export| {
                let export = export.map_err(invalid)?;
                match export.kind {
                    ComponentExternalKind::Func | ComponentExternalKind::Type => no_resource(export.ty),
                    _ => unsupported_type(),
                }
            }),
            Payload::ComponentInstanceSection(_) | Payload::CoreTypeSection(_) => unsupported_type(),
            _ => Ok(()),
        }
    }

    /// Checks the expanded size of the types that were validated since the last call. A few bytes can
    /// describe a type with a million parts, which wasmparser walks at each use.
    pub(crate) fn check_sizes(&mut self, types: TypesRef<'_>) -> Result<(), AdmissionError> {
        for index in self.measured..types.component_type_count() {
            let (mut left, mut count, mut bytes) = (vec![types.component_any_type_at(index)], 1, 0);
            while let Some(next) = left.pop() {
                let parts = parts(types, next);
                count += parts.len() as u64;
                limit("or more parts in one of its types", count, MAX_PARTS)?;
                bytes += name_bytes(types, next) as u64;
                limit(
                    "or more bytes of names in one of its types",
                    bytes,
                    MAX_NAME_BYTES,
                )?;
                left.extend(parts.into_iter().flatten());
            }
        }
        self.measured = types.component_type_count();
        Ok(())
    }

    fn type_section(&mut self, reader: &mut BinaryReader<'_>) -> Result<(), AdmissionError> {
        for _ in 0..reader.read_var_u32().map_err(invalid)? {
            if !skip(reader, INSTANCE) {
                self.flat_type(reader)?;
                continue;
            }
            self.count(1)?;
            for _ in 0..reader.read_var_u32().map_err(invalid)? {
                self.declaration(reader)?;
            }
        }
        Ok(())
    }

    fn declaration(&mut self, reader: &mut BinaryReader<'_>) -> Result<(), AdmissionError> {
        if skip(reader, DECLARES_TYPE) {
            return self.flat_type(reader);
        }
        if skip(reader, DECLARES_CORE_TYPE) {
            return unsupported_type();
        }
        match reader.read().map_err(invalid)? {
            InstanceTypeDeclaration::Export {
                ty: ComponentTypeRef::Func(_) | ComponentTypeRef::Type(TypeBounds::Eq(_)),
                ..
            }
            | InstanceTypeDeclaration::Alias(_) => Ok(()),
            _ => unsupported_type(),
        }
    }

    /// Reads the type of a value or of a function.
    fn flat_type(&mut self, reader: &mut BinaryReader<'_>) -> Result<(), AdmissionError> {
        if [RESOURCE, COMPONENT, INSTANCE]
            .into_iter()
            .any(|kind| skip(reader, kind))
        {
            return unsupported_type();
        }
        reader.read::<ComponentType<'_>>().map_err(invalid)?;
        self.count(1)
    }

    fn count(&mut self, types: u32) -> Result<(), AdmissionError> {
        self.types += u64::from(types);
        limit("types", self.types, MAX_TYPES)
    }
}

/// Returns the types of a type's fields, cases, parameters or exports. A primitive type is `None`.
fn parts(types: TypesRef<'_>, of: ComponentAnyTypeId) -> Vec<Option<ComponentAnyTypeId>> {
    let values = match of {
        ComponentAnyTypeId::Defined(id) => values(&types[id]),
        ComponentAnyTypeId::Func(id) => types[id]
            .params
            .iter()
            .map(|(_, ty)| Some(*ty))
            .chain([types[id].result])
            .collect(),
        ComponentAnyTypeId::Instance(id) => {
            let exports = types[id].exports.values().map(|export| match export.ty {
                ComponentEntityType::Func(id) => Some(id.into()),
                ComponentEntityType::Type { referenced, .. } => Some(referenced),
                _ => None,
            });
            return exports.collect();
        }
        ComponentAnyTypeId::Resource(_) | ComponentAnyTypeId::Component(_) => Vec::new(),
    };
    let defined = |value| match value {
        Some(ComponentValType::Type(id)) => Some(id.into()),
        _ => None,
    };
    values.into_iter().map(defined).collect()
}

/// Bytes of the names of a type's direct parts.
fn name_bytes(types: TypesRef<'_>, of: ComponentAnyTypeId) -> usize {
    use ComponentDefinedType as Type;
    match of {
        ComponentAnyTypeId::Defined(id) => match &types[id] {
            Type::Record(record) => record.fields.keys().map(|name| name.len()).sum(),
            Type::Variant(variant) => variant.cases.keys().map(|name| name.len()).sum(),
            Type::Flags(names) | Type::Enum(names) => names.iter().map(|name| name.len()).sum(),
            _ => 0,
        },
        ComponentAnyTypeId::Func(id) => types[id].params.iter().map(|(name, _)| name.len()).sum(),
        ComponentAnyTypeId::Instance(id) => types[id].exports.keys().map(|name| name.len()).sum(),
        ComponentAnyTypeId::Resource(_) | ComponentAnyTypeId::Component(_) => 0,
    }
}

/// The fields or cases of a value's type; `None` for a case without a value.
fn values(of: &ComponentDefinedType) -> Vec<Option<ComponentValType>> {
    use ComponentDefinedType as Type;
    match of {
        Type::Record(record) => record.fields.values().copied().map(Some).collect(),
        Type::Variant(variant) => variant.cases.values().map(|case| case.ty).collect(),
        Type::Tuple(tuple) => tuple.types.iter().copied().map(Some).collect(),
        Type::List { element: ty, .. }
        | Type::FixedLengthList { element: ty, .. }
        | Type::Option { ty, .. } => vec![Some(*ty)],
        Type::Map { key, value, .. } => vec![Some(*key), Some(*value)],
        Type::Result { ok, err, .. } => vec![*ok, *err],
        Type::Future { ty, .. } | Type::Stream { ty, .. } => vec![*ty],
        Type::Flags(names) | Type::Enum(names) => vec![None; names.len()],
        Type::Primitive(_) | Type::Own(_) | Type::Borrow(_) => Vec::new(),
    }
}

/// Skips the next byte if it equals `byte`, and returns whether it did.
fn skip(reader: &mut BinaryReader<'_>, byte: u8) -> bool {
    reader.clone().read_u8().is_ok_and(|next| next == byte) && reader.read_u8().is_ok()
}

fn no_resource(ty: Option<ComponentTypeRef>) -> Result<(), AdmissionError> {
    match ty {
        Some(ComponentTypeRef::Type(TypeBounds::SubResource)) => unsupported_type(),
        _ => Ok(()),
    }
}

fn unsupported_type() -> Result<(), AdmissionError> {
    limit(
        "types of resources, modules, components or nested instances",
        1,
        0,
    )
}
