namespace Kv.Actors.Raft;

/// <summary>Thrown for bytes that are not a valid Raft message. The caller adds where they came from.</summary>
internal sealed class RaftWireException : Exception
{
    /// <summary>Creates an exception without a message.</summary>
    public RaftWireException()
    {
    }

    /// <summary>Creates an exception with the problem and its offset.</summary>
    public RaftWireException(string message)
        : base(message)
    {
    }

    /// <summary>Creates an exception with the problem and its cause.</summary>
    public RaftWireException(string message, Exception inner)
        : base(message, inner)
    {
    }
}
