using Google.Protobuf.Reflection;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Protos.Mvccpb;
using Kv.Actors.Raft;

namespace Kv.Actors.Snapshots;

/// <summary>Lists the keys and values in an encoded request of the log, in their order, without decoding it.</summary>
internal static class RequestFields
{
    private static readonly MessageDescriptor _copiedRecord = TakeoverRecord.Descriptor;

    /// <summary>Adds every non-empty bytes field, including those of nested messages. O(fields), regardless of their size.</summary>
    /// <param name="request">An <see cref="InternalRaftRequest"/>.</param>
    /// <param name="into">Receives views of the request.</param>
    public static void Collect(ReadOnlyMemory<byte> request, List<ReadOnlyMemory<byte>> into)
    {
        try
        {
            Collect(request, InternalRaftRequest.Descriptor, into);
        }
        catch (RaftWireException)
        {
            // A client can send unknown fields that protobuf keeps and this reader cannot parse. Later fields are not listed.
        }
    }

    private static void Collect(ReadOnlyMemory<byte> message, MessageDescriptor type, List<ReadOnlyMemory<byte>> into)
    {
        const int Fixed64 = 1, Fixed32 = 5;
        var reader = new ProtoReader(message);
        while (reader.NextField() is > 0 and var number)
        {
            if (!reader.HasBytes)
            {
                if (reader.WireType is not (0 or Fixed64 or Fixed32))
                {
                    return;                                    // a group: etcd has no such field, so it is an unknown field
                }

                reader.Skip();
                continue;
            }

            var bytes = reader.Bytes();
            var field = type.FindFieldByNumber(number);
            if (field?.FieldType == FieldType.Message)
            {
                Collect(bytes, field.MessageType, into);
            }
            else if (field?.FieldType == FieldType.Bytes && !bytes.IsEmpty)
            {
                if (type == _copiedRecord && number == TakeoverRecord.ValueFieldNumber)
                {
                    Collect(bytes, KeyValue.Descriptor, into); // the record as stored in the other cluster's database
                    continue;
                }

                into.Add(bytes);
            }
        }
    }
}
