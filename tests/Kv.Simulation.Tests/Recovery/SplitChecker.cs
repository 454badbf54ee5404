using Kv.Simulation.Machines;

namespace Kv.Simulation.Recovery;

/// <summary>Checks that two members with different histories never both acknowledge writes after they have met.</summary>
/// <remarks>
/// Two members are in contact while both run with data that has served, one lists the other's address, and no message between them is lost or held up.
/// They have met after <see cref="_timeToMeet"/> in contact, or as soon as one of them ends by itself during the contact. A meeting counts for the data
/// that they had then, across restarts, until the operator or a disaster replaces that data.
/// </remarks>
internal sealed class SplitChecker
{
    /// <summary>The start of this checker's messages.</summary>
    public const string Rule = "two histories acknowledge writes after they have met";

    private static readonly TimeSpan _timeToMeet = TimeSpan.FromSeconds(5);

    /// <summary>No cut, clog or pause is shorter than this, so each interrupts a contact.</summary>
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Deployment _deployment;
    private readonly Dictionary<(MemberService, MemberService), Contact> _contacts = [];
    private readonly List<Meeting> _meetings = [];

    public SplitChecker(Deployment deployment)
    {
        _deployment = deployment;
        deployment.Every(_pollInterval, Poll);
    }

    private long Now => _deployment.World.Timeline.Now;

    /// <summary>Records that a process ends by itself: it has met the members of other histories that it is in contact with.</summary>
    public void Exited(SimProcess process)
    {
        var service = _deployment.ServiceOn(process.Machine);
        foreach (var other in _deployment.Services.Where(other => other != service && AreInContact(service, other)))
        {
            MeetIfDiverged(service, other);
        }
    }

    /// <summary>Checks a write that was acknowledged.</summary>
    /// <exception cref="ViolationException">Both sides of a meeting have acknowledged a write since.</exception>
    public void Acknowledged(ChainedWrite write)
    {
        foreach (var meeting in _meetings.Where(meeting => meeting.IsCurrent && write.ReceivedAt > meeting.At))
        {
            meeting.First.Record(write);
            meeting.Second.Record(write);
            if (meeting is { First.Acknowledged: { } one, Second.Acknowledged: { } other })
            {
                var at = FormattableString.Invariant($"{meeting.At / 1e7:F3} s");
                throw new ViolationException($"{Rule}: {meeting.First.Service} and {meeting.Second.Service} met at {at}, and acknowledged {one} and {other}");
            }
        }
    }

    private void Poll()
    {
        var services = _deployment.Services;
        foreach (var service in services)
        {
            service.HasServed |= service.Machine.IsServing;
        }

        for (var i = 0; i < services.Count; i++)
        {
            for (var k = i + 1; k < services.Count; k++)
            {
                Poll(services[i], services[k]);
            }
        }
    }

    private void Poll(MemberService first, MemberService second)
    {
        var starts = (first.Machine.Starts, second.Machine.Starts);
        if (!AreInContact(first, second))
        {
            _contacts.Remove((first, second));
        }
        else if (!_contacts.TryGetValue((first, second), out var contact) || contact.Starts != starts)
        {
            _contacts[(first, second)] = new Contact(starts, Now);
        }
        else if (Now - contact.Since >= _timeToMeet.Ticks)
        {
            MeetIfDiverged(first, second);
        }
    }

    private bool AreInContact(MemberService first, MemberService second)
    {
        return Runs(first) && Runs(second) && Works(first, second) && Works(second, first) && (first.Lists(second) || second.Lists(first));

        static bool Runs(MemberService service) => service is { HasServed: true, Machine: { IsPaused: false, Process.Node: not null } };

        bool Works(MemberService from, MemberService to) =>
            _deployment.World.Links is { Loss: 0 } links && links[from.Machine.Number, to.Machine.Number] is { IsCut: false, IsClogged: false };
    }

    private void MeetIfDiverged(MemberService first, MemberService second)
    {
        if (first.Head is not { } one || second.Head is not { } other || !one.DivergesFrom(other)
            || _meetings.Exists(meeting => meeting.IsCurrent && meeting.First.Covers(first, one) && meeting.Second.Covers(second, other)))
        {
            return;
        }

        _meetings.Add(new Meeting(Now, new Side(first, one), new Side(second, other)));
        _deployment.Record("histories meet", $"{first} after write {one.Number}, {second} after write {other.Number}");
    }

    private readonly record struct Contact((int, int) Starts, long Since);

    private sealed record Meeting(long At, Side First, Side Second)
    {
        public bool IsCurrent => First.HasSameData && Second.HasSameData;
    }

    /// <summary>A member and the last write that it had at a meeting.</summary>
    private sealed class Side(MemberService service, ChainedWrite head)
    {
        private readonly int _generation = service.DataGeneration;

        public MemberService Service => service;

        public bool HasSameData => service.DataGeneration == _generation;

        /// <summary>The first write that it acknowledged with this data after the meeting.</summary>
        public ChainedWrite? Acknowledged { get; private set; }

        public bool Covers(MemberService other, ChainedWrite write) => other == service && write.Includes(head);

        public void Record(ChainedWrite write) => Acknowledged ??= write.Machine == service.Machine.Number && write.Includes(head) ? write : null;
    }
}
