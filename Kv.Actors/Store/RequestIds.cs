using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>Reads a request's id from its bytes without decoding the rest.</summary>
/// <remarks>
/// <code>
///  InternalRaftRequest   field 100 header, a message   ->   field 1 id, varint
/// </code>
/// This service writes the header last, because its field number is the highest. Any field order is accepted.
/// </remarks>
internal static class RequestIds
{
    private const int HeaderField = 100, IdField = 1;

    /// <summary>Returns the id; 0 when there is none, in which case no caller waits for the request.</summary>
    /// <exception cref="RaftWireException">The bytes are not a valid request.</exception>
    public static RequestId Read(ReadOnlyMemory<byte> request)
    {
        var fields = new ProtoReader(request);
        while (fields.NextField() is var field and not 0)
        {
            if (field != HeaderField)
            {
                fields.Skip();
                continue;
            }

            var header = new ProtoReader(fields.Bytes());
            while (header.NextField() is var inner and not 0)
            {
                if (inner == IdField)
                {
                    return new RequestId(header.Number());
                }

                header.Skip();
            }
        }

        return default;
    }
}
