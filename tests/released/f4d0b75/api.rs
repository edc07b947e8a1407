//! Code that compiled against `f4d0b75`. It names every variant and field of the types that new features tend to extend, so
//! it stops compiling if one of them grows. `CONTRIBUTING.md` says where additions go instead.

use pasc_host::cluster_file::{self, Config};
use pasc_host::config::{Kind, Nodes, Port};
use pasc_vm::error::ErrorCode;
use pasc_vm::program::assemble::{Assembler, ConstantPool, load_int};
use pasc_vm::program::isa::{FixedOffset, Instruction, Opcode, ROWS, Reg, Word};
use pasc_vm::program::native::Native;
use pasc_vm::trap::Trap;
use pasc_vm::{Float, Lockstep, Sequential};

/// For each enum, a function that names a variant with an exhaustive `match`.
macro_rules! names {
    ($($function:ident: $type:ident),+ = $variants:tt) => { $(names!($function, $type, $variants);)+ };
    ($function:ident, $type:ident, [$($variant:ident)+]) => {
        fn $function(value: $type) -> &'static str {
            match value { $($type::$variant { .. } => stringify!($variant),)+ }
        }
    };
}

names! {
    opcode_name: Opcode, instruction_name: Instruction = [
        Const Fixed Address Move SelfAddress Sender Message Now Random Add Sub Mul Div Rem AddImm MulImm Neg Eq Ne
        Lt Le Not EqImm DivImm RemImm Equal Less LessEq Load Store LoadState StoreState Field Place New Assign Own
        Seal Detach Adopt Hold AssignKept MapAdopt MapEntry MapFind MapAt MapPut MapRemove MapLen MapFirst MapNext
        MapPrevious MapRank MapNth MapSample ListExtend ListLen ListAt ListPush ListInsert ListRemove ListTruncate
        ListConcat BytesLen ByteAt ListLoad ListLoadIn ListStoreIn Append DropFront Concat Native ListSlice ListJoin
        ListSort Encode Pack Unpack Send TimerSet TimerCancel Keep Track Jump JumpIf JumpUnless JumpEq JumpNe JumpLt
        JumpLe JumpEqImm JumpNeImm JumpLtImm JumpGtImm JumpNextLt Call Leave Return Attempt Undo Halt Result
    ]
}

names! {
    native_name: Native = [
        WrappingAdd WrappingSub WrappingMul BitAnd BitOr BitXor ShiftLeft ShiftRight IntToText IsInt ParseInt
        PackBig PackLittle UnpackBig UnpackLittle UnpackSignedBig UnpackSignedLittle ByteAt Fail SliceBytes
        SliceText StartsWith EndsWith Find Trim ToUpper ToLower IsText ToText ToBytes ToHex IsAddress ToAddress
        Replace IsHex FromHex FindLast Crc32 Sha256 HmacSha256 Sha1 StateBytes MergeFreeMemory FloatAdd FloatSub
        FloatMul FloatDiv FloatRem FloatNegate FloatAbs FloatSqrt FloatFloor FloatCeil FloatRound FloatIsFinite
        FloatToInt IntToFloat FloatToBits BitsToFloat FloatToText IsFloat ParseFloat FloatToScientific Extension
        IsWholeInt ParseWholeInt HasPrefix
    ]
}

names! {
    trap_name: Trap = [
        State Input Decoded Handler Opcode Signature ControlFlow Base Address Code Error Delta Output Token Guard
        Stamp Epoch Heap Fuel Constant Message Stage Rounding
    ]
}

names! {
    error_name: ErrorCode = [
        Overflow DivisionByZero MissingKey OutOfFuel ArenaFull StateFull MessageTooLarge TooManyOutputs BadAddress
        OutOfMemory IndexOutOfRange BadBound BadDelay BadArgument DoesNotFit NotText CallDepth Assertion NotANumber
    ]
}

#[test]
fn the_released_tables_have_not_grown() {
    let lengths = [
        ROWS.len(),
        Native::ALL.len(),
        Trap::ALL.len(),
        ErrorCode::ALL.len(),
    ];
    assert_eq!(lengths, [102, 67, 23, 19]);
    for row in ROWS {
        let instruction = Instruction::decode(Word(row.opcode as u64)).unwrap();
        assert_eq!(instruction_name(instruction), opcode_name(row.opcode));
    }
    assert_eq!(Native::from_number(67).map(native_name), Some("Sha1"));
    assert_eq!(trap_name(Trap::ALL[0]), "State");
    assert_eq!(error_name(ErrorCode::ALL[0]), "Overflow");
}

#[test]
fn functions_take_and_return_the_released_types() {
    let load: Instruction = load_int(&mut ConstantPool::new(FixedOffset(0)), Reg(0), 7);
    assert_eq!(load.opcode(), Opcode::Const);
    let mut assembler = Assembler::new();
    assembler.emit(load, (0, 0));
    assert_eq!(assembler.position().0, 1);
    let two = Float::new(2.0).unwrap();
    assert_eq!(two.calculate(Native::FloatAdd, two), Float::new(4.0));
}

#[test]
#[rustfmt::skip]
fn a_cluster_file_has_the_released_fields() {
    let text = "name = 'c'\nprocess = [{ name = 'p', program = 'p.pasc' }]\nport = [{ listen = 'a:1', process = 'p' }]";
    let Config {
        name: _, process, nodes, tls: _, port, network: _, disk: _, clocks: _, faults: _, clients: _, checks: _, leader: _,
        named: _, model: _,
    } = cluster_file::parse(text.parse().unwrap()).unwrap();
    let Nodes {
        port: first_port, listen: _, bind: _, directory: _, repair: _, scrub: _, scrub_files: _, max_faults: _, bootstrap: _,
    } = nodes;
    let Kind {
        name, program: _, count: _, numbers: _, address: _, node: _, mode: _, params: _, secrets: _, limits: _, durability: _,
        snapshot_every: _, anew: _, defer_volatile: _, takes: _, asc: _,
    } = &process[0];
    let Port { listen: _, process, name: _, tls: _, certificate: _, key: _, authority: _, client_certificates: _ } = &port[0];
    assert_eq!((first_port, name), (7400, process));
}

#[test]
fn each_mode_can_have_its_own_implementation_of_a_trait() {
    trait Label {
        const LABEL: &str;
    }
    impl Label for Lockstep {
        const LABEL: &str = <Lockstep as pasc_vm::process::Mode>::NAME;
    }
    impl Label for Sequential {
        const LABEL: &str = <Sequential as pasc_vm::process::Mode>::NAME;
    }
    assert_eq!(
        [Lockstep::LABEL, Sequential::LABEL],
        ["lockstep", "sequential"]
    );
}
