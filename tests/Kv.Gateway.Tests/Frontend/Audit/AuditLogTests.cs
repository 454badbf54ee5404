using System.Text;
using Kv.Actors.Metrics;
using Kv.Gateway.Audit;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Audit;

public sealed class AuditLogTests
{
    private readonly Counter _lost = new();

    [Fact]
    public async Task Callers_wait_once_the_queue_is_full_and_no_line_is_lost()
    {
        var disk = new Disk();
        using (var log = Open(disk))
        {
            await log.AddAsync("first\n"u8.ToArray());
            await disk.Reached.Task.WaitAsync(PatientTestKit.Patience);
            await log.AddAsync(new byte[AuditLog.QueueBytes]);                    // it takes what reaches the limit, and no more
            var waiting = log.AddAsync("last\n"u8.ToArray()).AsTask();
            Assert.False(waiting.IsCompleted);
            disk.Answers.SetResult();
            await waiting.WaitAsync(PatientTestKit.Patience);
        }

        Assert.Equal("first\n".Length + AuditLog.QueueBytes + "last\n".Length, disk.Written.Length);
        Assert.Equal(0, _lost.Value);
    }

    [Fact]
    public async Task Lines_lost_to_a_full_disk_are_counted_and_the_next_starts_on_a_new_line()
    {
        var disk = new Disk { IsFull = true };
        disk.Answers.SetResult();
        using (var log = Open(disk))
        {
            await log.AddAsync("a\nb\n"u8.ToArray());
            Assert.True(SpinWait.SpinUntil(() => _lost.Value == 2, PatientTestKit.Patience));
            disk.IsFull = false;
            await log.AddAsync("c\n"u8.ToArray());
        }

        Assert.Equal("a\nc\n", Encoding.ASCII.GetString(disk.Written.ToArray()));
    }

    private AuditLog Open(Stream disk) => new("audit.log", disk, _lost, NullLogger.Instance, new FakeTimeProvider());

    /// <summary>A file whose writes complete when the test allows it. When the disk is full, a write stops after its first byte.</summary>
    private sealed class Disk : MemoryStream
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Answers { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public MemoryStream Written { get; } = new();

        public volatile bool IsFull;

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            Reached.TrySetResult();
            Answers.Task.Wait();
            Written.Write(IsFull ? buffer[..1] : buffer);
            if (IsFull)
            {
                throw new IOException("No space left on device");
            }
        }
    }
}
