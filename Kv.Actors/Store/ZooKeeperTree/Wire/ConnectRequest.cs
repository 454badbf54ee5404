namespace Kv.Actors.ZooKeeperTree.Wire;

/// <summary>The first frame of a connection.</summary>
/// <param name="LastZxid">The newest zxid that the client has seen.</param>
/// <param name="TimeoutMilliseconds">The session timeout that it asks for.</param>
/// <param name="Session">The session to resume; 0 opens a new one.</param>
/// <param name="Password">That session's password.</param>
/// <param name="HasReadOnlyFlag">Whether the request ends with the read-only flag. Only then does the reply have one.</param>
internal sealed record ConnectRequest(long LastZxid, int TimeoutMilliseconds, long Session, ReadOnlyMemory<byte> Password, bool HasReadOnlyFlag)
{
    /// <summary>Returns null for a malformed frame.</summary>
    public static ConnectRequest? Read(ReadOnlyMemory<byte> frame)
    {
        try
        {
            var reader = new JuteReader(frame);
            reader.ReadInt();                                  // the protocol version, which ZooKeeper ignores too
            return new ConnectRequest(reader.ReadLong(), reader.ReadInt(), reader.ReadLong(), reader.ReadBuffer().GetValueOrDefault(), !reader.IsAtEnd);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Writes the reply's frame. A timeout and session of 0 tell the client that its session has expired.</summary>
    public void WriteReply(JuteWriter writer, int timeoutMilliseconds, long session, ReadOnlySpan<byte> password)
    {
        var start = writer.BeginFrame();
        writer.WriteInt(0);
        writer.WriteInt(timeoutMilliseconds);
        writer.WriteLong(session);
        writer.WriteBuffer(password);
        if (HasReadOnlyFlag)
        {
            writer.WriteBool(false);
        }

        writer.EndFrame(start);
    }
}
