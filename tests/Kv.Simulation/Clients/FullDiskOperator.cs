using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Actors.Model;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Clients;

/// <summary>The manual's steps for a full disk: defragment, and free the bytes that the answer names.</summary>
internal sealed partial class FullDiskOperator(SimWorld world, Prng random)
{
    private const int CallerNumber = 900;

    /// <summary>Carries the operator's calls.</summary>
    public SimCaller Caller { get; } = new(world, CallerNumber, random);

    [GeneratedRegex(@"Free (\d+) bytes or more")]
    private static partial Regex Figure { get; }

    /// <summary>Returns the bytes that an answer of <see cref="DefragmentAsync"/> asks for; null if it names none.</summary>
    public static long? BytesAskedFor(Reply<string> reply) =>
        Figure.Match(reply.Value ?? "") is { Success: true } found ? long.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture) : null;

    /// <summary>Runs <c>etcdctl defrag</c>. The answer is its error, and empty after a success.</summary>
    public Task<Reply<string>> DefragmentAsync(SimMachine machine) => Caller.Call(
        machine,
        static async node =>
        {
            try
            {
                await node.DefragmentAsync(CancellationToken.None);
                return "";
            }
            catch (IOException failure)
            {
                return failure.Message;
            }
        },
        TimeSpan.FromSeconds(20));

    /// <summary>Frees bytes on a disk that has a limit.</summary>
    public void Free(SimMachine machine, long bytes)
    {
        if (machine.Disk.CapacityBytes != long.MaxValue)
        {
            world.Trace?.Write($"n{machine.Number} gets {bytes} bytes from the operator");
            machine.Disk.CapacityBytes += bytes;
        }
    }

    /// <summary>Frees a file of the log and a little more, for a member that cannot run.</summary>
    public void FreeForStart(SimMachine machine) => Free(machine, world.Setup.SegmentBytes + 4096);
}
