using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <content>Reserves the memory of a large reply before it is built, so that concurrent reads cannot exhaust the heap.</content>
internal sealed partial class ClientConnection
{
    /// <summary>The estimate from which a list is measured first: about a thousand children, whose names may be long.</summary>
    private const int MeasuredListBytes = 16 * 1024;

    /// <summary>The time for which a large read waits for memory. Clients that do not read are disconnected sooner.</summary>
    private static readonly TimeSpan _memoryTimeout = TimeSpan.FromSeconds(5);

    private bool MayBeLargeList(ClientRequest request) =>
        request.Type is OpCode.GetChildren or OpCode.GetChildren2 or OpCode.MultiRead && SizeReply(request) >= MeasuredListBytes;

    /// <summary>Answers a read whose reply may be large. Such a reply is not built while the member's memory for clients is used up.</summary>
    /// <remarks>The read holds no memory while it waits for its tenant's turn, and no turn while it waits for memory. Either would delay others.</remarks>
    private async Task AnswerWhenRoomAsync(ClientRequest request)
    {
        await SendAsync().ConfigureAwait(false);
        var waited = TimeSpan.Zero;
        var missingBytes = await AnswerIfRoomAsync(request, measuredBytes: null).ConfigureAwait(false);
        while (missingBytes is { } bytes)
        {
            waited += await WaitForMemoryAsync(_memoryTimeout - waited, bytes).ConfigureAwait(false);
            missingBytes = await AnswerIfRoomAsync(request, bytes).ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt in the tenant's turn, and charges the tenant for it.</summary>
    /// <returns>The size of the reply if there is no memory for it now; null if the read is answered or the connection is closed.</returns>
    private async Task<long?> AnswerIfRoomAsync(ClientRequest request, long? measuredBytes)
    {
        var isLarge = MayBeLargeList(request);
        var mayWait = !IsClosed && (isLarge || NeedsTurn(request));
        using var turn = mayWait ? await EnterReadAsync(request, isLarge).ConfigureAwait(false) : null;
        if (IsClosed)
        {
            return null;
        }

        var before = _output.Length;
        turn?.BeginRead();
        var bytes = measuredBytes ?? SizeReply(request, isExact: true);
        var isAnswered = TryAnswer(request, bytes);
        ChargeRead(turn, _output.Length - before);
        return isAnswered ? null : bytes;
    }

    /// <summary>Answers a read whose reply has about this size; false if there is no memory for it now.</summary>
    private bool TryAnswer(ClientRequest request, long bytes)
    {
        if (bytes > ReadRequests.MaxReplyBytes)
        {
            WriteError(request.Xid, ZooError.Marshalling);
            Replied(request);
            return true;
        }

        var reserved = bytes > ShareBytes ? (int)bytes : 0;
        if (reserved > 0 && !TryReserve(reserved))
        {
            return false;
        }

        Answer(request);
        Hold(-reserved);                                       // the reply is sent next, which counts it again
        return true;
    }

    /// <summary>Pauses until a shortage of memory has ended, and returns the time that took. Closes the connection after the timeout.</summary>
    private async Task<TimeSpan> WaitForMemoryAsync(TimeSpan timeout, long replyBytes)
    {
        var since = _services.Now;
        do
        {
            await _services.Store.PauseAsync(_retryPause).ConfigureAwait(false);
            if (_services.Now.Since(since) > timeout)
            {
                Drop($"there is no memory for a reply of about {replyBytes} bytes (kv.limits.response-bytes)");
            }
        }
        while (!IsClosed && _socket.IsMemoryShort);

        return _services.Now.Since(since);
    }

    /// <summary>Counts and allocates the memory of a reply; false if there is none now.</summary>
    private bool TryReserve(int bytes)
    {
        if (_socket.IsMemoryShort)
        {
            return false;
        }

        Hold(bytes);
        try
        {
            _output.EnsureRoom(bytes + SendBytes);             // with room for notifications and new children
            return true;
        }
        catch (ArrayRefusedException)                          // a small heap can refuse one large array although the limits are kept
        {
            Hold(-bytes);
            return false;
        }
    }

    /// <summary>Returns the size of a reply; 0 if the request is malformed or refused.</summary>
    /// <param name="isExact">Whether the children's names are measured. Otherwise only their number counts.</param>
    private long SizeReply(ClientRequest request, bool isExact = false)
    {
        try
        {
            var body = request.Body;
            var reads = NodeRead.ReadAll(request.Type, ref body);
            var reader = new ReadRequests(new TreeView(_services.Store.LocalState), Identities, Access, _output);
            var estimate = reader.EstimateBytes(reads);
            if (request.Type == OpCode.MultiRead && estimate > ReadRequests.MaxMultiReadBytes)
            {
                return 0;
            }

            return isExact ? reader.MeasureBytes(reads) : estimate;
        }
        catch (InvalidDataException)
        {
            return 0;
        }
    }
}
