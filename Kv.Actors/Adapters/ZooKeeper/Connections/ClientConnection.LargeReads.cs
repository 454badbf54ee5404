using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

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
    private async Task AnswerWhenRoomAsync(ClientRequest request)
    {
        await SendAsync().ConfigureAwait(false);
        var bytes = SizeReply(request, isExact: true);
        if (bytes > ReadRequests.MaxReplyBytes)
        {
            WriteError(request.Xid, ZooError.Marshalling);
            Replied(request);
            return;
        }

        var reserved = bytes > ShareBytes ? (int)bytes : 0;
        var since = _services.Now;
        while (reserved > 0 && !IsClosed && !TryReserve(reserved))
        {
            await _services.Store.PauseAsync(_retryPause).ConfigureAwait(false);
            if (_services.Now.Since(since) > _memoryTimeout)
            {
                Drop($"there is no memory for a reply of about {bytes} bytes (kv.limits.response-bytes)");
            }
        }

        if (IsClosed)
        {
            return;
        }

        await AnswerAsync(request).ConfigureAwait(false);
        Hold(-reserved);                                       // the reply is sent next, which counts it again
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
        catch (OutOfMemoryException)                           // a small heap can refuse one large array although the limits are kept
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
            var reader = new ReadRequests(new TreeView(_services.Store.LocalState), Identities, _output);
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
