using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Undo;

/// <summary>Why an undo was refused or ended, unless it is an error of the store.</summary>
/// <param name="Kind">The class of the error.</param>
/// <param name="Message">A sentence for the user.</param>
internal sealed record UndoError(UndoErrorKind Kind, string Message) : AdapterError;

/// <summary>The classes of <see cref="UndoError"/>.</summary>
internal enum UndoErrorKind
{
    /// <summary>The request is malformed.</summary>
    Invalid,

    /// <summary>The member cannot read the requested point, or the preview no longer applies.</summary>
    Unreachable,

    /// <summary>The user lacks a permission.</summary>
    Denied,

    /// <summary>Too many undos are running.</summary>
    Busy,

    /// <summary>The writes do not fit into a limit.</summary>
    NoSpace,
}
