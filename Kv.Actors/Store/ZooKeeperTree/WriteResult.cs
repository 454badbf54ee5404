using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The result of one write request.</summary>
/// <param name="Xid">The client's number of the request.</param>
/// <param name="Type">The request's opcode.</param>
/// <param name="Operations">Its operations; empty if its body is malformed.</param>
/// <param name="Error">None, or why nothing was changed.</param>
/// <param name="Failed">The index of the operation that caused the error; -1 if no operation did.</param>
/// <param name="Zxid">The newest zxid after the request.</param>
/// <param name="Revision">The store's revision that the request created; 0 for none.</param>
internal sealed record WriteResult(int Xid, OpCode Type, IReadOnlyList<WriteOperation> Operations, ZooError Error, int Failed, long Zxid, long Revision)
{
    /// <summary>Writes the reply's frame.</summary>
    public void WriteReply(JuteWriter writer)
    {
        if (Error != ZooError.None && (Type != OpCode.Multi || Failed < 0))
        {
            writer.WriteReply(Xid, Zxid, Error);
            return;
        }

        var start = writer.BeginReply(Xid, Zxid);
        if (Type == OpCode.Multi)
        {
            WriteMulti(writer);
        }
        else
        {
            WriteBody(writer, Operations[0]);
        }

        writer.EndFrame(start);
    }

    private static void WriteBody(JuteWriter writer, WriteOperation operation)
    {
        if (WriteOperation.IsCreate(operation.Type))
        {
            writer.WriteString(operation.Path);
        }

        if (operation.Type != OpCode.Create)
        {
            operation.Result?.WriteStat(writer);
        }
    }

    private void WriteMulti(JuteWriter writer)
    {
        for (var i = 0; i < Operations.Count; i++)
        {
            if (Error != ZooError.None)
            {
                var error = i switch
                {
                    _ when i < Failed => ZooError.None,
                    _ when i == Failed => Error,
                    _ => ZooError.Skipped,
                };
                writer.WriteMultiError(error);
                continue;
            }

            var operation = Operations[i];
            writer.WriteMultiHeader(operation.Type is OpCode.CreateContainer or OpCode.CreateTtl ? OpCode.Create2 : operation.Type, ZooError.None);
            WriteBody(writer, operation);
        }

        writer.WriteMultiEnd();
    }
}
